/* Messages between nodes, as UDP datagrams on localhost. Nodes trust each other. */
#include "store.h"

#include <string.h>
#include <sys/socket.h>

typedef struct {
    Message message;
    char payload[MAX_PAYLOAD];
} Datagram;

static int peers;

int network_open(void) {
    struct sockaddr_in address = loopback(options.port);
    peers = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK, 0);
    if (peers < 0 || bind(peers, (struct sockaddr *)&address, sizeof address) < 0) fail("bind the UDP port");
    return peers;
}

void network_send(Node to, Message message, const void *payload) {
    static Datagram datagram;
    storage_sync();
    message.from = stored.self;
    message.to = to;
    message.term = stored.term;
    datagram.message = message;
    if (message.length) memcpy(datagram.payload, payload, message.length);
    struct sockaddr_in address = loopback(to.port);
    /* An error is the same as a lost message. */
    sendto(peers, &datagram, sizeof message + message.length, 0, (struct sockaddr *)&address, sizeof address);
}

const Message *network_receive(void) {
    static Datagram datagram;
    const Message *message = &datagram.message;
    ssize_t size = recv(peers, &datagram, sizeof datagram, 0);
    if (size < (ssize_t)sizeof *message || size - sizeof *message != message->length) return NULL;
    return message->to.incarnation == 0 || message->to.incarnation == stored.self.incarnation ? message : NULL;
}

const char *payload_of(const Message *message) {
    return ((const Datagram *)message)->payload;
}
