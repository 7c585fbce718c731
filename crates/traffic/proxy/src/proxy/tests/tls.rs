use super::*;

#[test]
fn postgres_seems_to_decline_tls() {
    on_each_network(|network| {
        network.proxy.hide_tls();
        let [client, server] = network.pair(API, DB);
        network.write(client, [0, 0, 0, 8, 0x04, 0xd2, 0x16, 0x2f]);
        assert_eq!([network.read(client), network.read(server)], ["N", ""]);
        let (login, ready) = ("\0\0\0\x09\0\x03\0\0\0", "Z\0\0\0\x05I");
        network.write(client, login);
        network.write(server, ready);
        assert_eq!([network.read(client), network.read(server)], [ready, login]);
        assert_eq!(network.notices(), "asked 0, answered 0: OK");
        network.close_both([client, server]);
    });
}

#[test]
fn the_greeting_of_mysql_loses_only_its_offer_of_tls() {
    on_each_network(|network| {
        let greeting = |flags: char| format!("\x23\0\0\0\n8\0{}{flags}{}", "x".repeat(14), "\0".repeat(17));
        for expected in ['\x0a', '\x02'] {
            let [client, server] = network.pair(API, DB);
            network.write(server, greeting('\x0a'));
            assert_eq!(network.read(client), greeting(expected));
            network.proxy.hide_tls();
        }
    });
}
