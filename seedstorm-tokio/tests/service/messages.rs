//! Messages with headers, as QUIC libraries send and receive them.

use std::future::pending;
use std::io::IoSlice;
use std::os::fd::AsRawFd;

use seedstorm_tokio::io::Interest;
use seedstorm_tokio::net::UdpSocket;
use seedstorm_tokio::{Cluster, Service, fact};

use super::lab::facts;

#[derive(Debug)]
#[expect(dead_code, reason = "the text is compared")]
struct Received {
    count: i32,
    lengths: [u32; 2],
    text: String,
}

/// Sends a datagram of two parts.
fn send(socket: &UdpSocket) -> isize {
    let parts = [IoSlice::new(b"two "), IoSlice::new(b"parts")];
    // SAFETY: the header is valid, and `IoSlice` has the layout of `iovec`.
    unsafe {
        let mut header: libc::msghdr = std::mem::zeroed();
        (header.msg_iov, header.msg_iovlen) = (parts.as_ptr().cast_mut().cast(), parts.len());
        libc::sendmsg(socket.as_raw_fd(), &raw const header, 0)
    }
}

/// Receives up to three datagrams, each into two parts.
fn receive(socket: &UdpSocket) -> Received {
    let mut buffers = [[0_u8; 8]; 6];
    let parts = buffers.each_mut().map(|buffer| libc::iovec { iov_base: buffer.as_mut_ptr().cast(), iov_len: 8 });
    // SAFETY: the headers are valid.
    unsafe {
        let mut messages: [libc::mmsghdr; 3] = std::mem::zeroed();
        for (message, parts) in messages.iter_mut().zip(parts.chunks(2)) {
            (message.msg_hdr.msg_iov, message.msg_hdr.msg_iovlen) = (parts.as_ptr().cast_mut(), 2);
        }
        let count = libc::recvmmsg(socket.as_raw_fd(), messages.as_mut_ptr(), 3, 0, std::ptr::null_mut());
        let text = String::from_utf8_lossy(buffers[..2].as_flattened()).trim_end_matches('\0').to_owned();
        Received { count, lengths: [messages[0].msg_len, messages[1].msg_len], text }
    }
}

async fn exchange(cluster: Cluster) {
    let socket = UdpSocket::bind(cluster.address(80)).await.unwrap();
    socket.connect(cluster.servers(80)[1 - cluster.index()]).await.unwrap();
    if cluster.index() == 0 {
        assert_eq!((send(&socket), send(&socket)), (9, 9));
    } else {
        seedstorm_tokio::time::sleep(std::time::Duration::from_secs(1)).await;
        socket.ready(Interest::READABLE).await.unwrap();
        fact(receive(&socket));
        // SAFETY: no memory needs no address.
        let moved = unsafe {
            [
                libc::recv(socket.as_raw_fd(), std::ptr::null_mut(), 0, 0),
                libc::writev(socket.as_raw_fd(), std::ptr::null(), 0),
            ]
        };
        assert_eq!(moved, [-1, 0]);
    }
    pending::<()>().await;
}

#[test]
fn messages_have_headers() {
    let service = || Service::new("test", "sends messages of several parts").server(exchange);
    let received = Received { count: 2, lengths: [9, 9], text: "two parts".to_owned() };
    assert_eq!(facts(service, "", 0), [format!("n2: {received:?}")]);
}

/// Sends itself datagrams, and tries what Linux does not allow.
async fn stay_at_home(cluster: Cluster) {
    let socket = UdpSocket::bind("127.0.0.1:80").await.unwrap();
    for _ in 0..100 {
        socket.send_to(b"hello", "127.0.0.1:80").await.unwrap();
        socket.recv(&mut [0; 5]).await.unwrap();
    }
    let away = socket.send_to(b"hello", cluster.servers(80)[1 - cluster.index()]).await;
    // SAFETY: the value has this size.
    let batches = unsafe {
        libc::setsockopt(socket.as_raw_fd(), libc::SOL_UDP, libc::UDP_SEGMENT, std::ptr::from_ref(&1200).cast(), 4)
    };
    fact((away.unwrap_err().kind(), batches));
    pending::<()>().await;
}

#[test]
fn the_loopback_interface_loses_nothing_and_leads_nowhere_else() {
    let service = || Service::new("test", "talks to itself").server(stay_at_home);
    let seen = facts(service, r#""network": { "latency": "1s", "loss": "50%" }"#, 0);
    assert_eq!(seen, ["n1: (InvalidInput, -1)", "n2: (InvalidInput, -1)"]);
}
