// A packet switch between the TUN devices port0, port1 and so on, with the faults of a real
// network. It needs neither netem nor nftables, which many kernels lack. Each line of its input is
// a command, and gets a line in reply. It ends with its input.
//
//   address N PORT                          192.0.2.N is at this port, or with -1 nowhere
//   link FROM TO DELAY_US LOSS_PPM MTU L H  one direction; it drops the TCP ports from L to H
//   rate PORT BYTES_PER_SECOND              of each direction; 0 is no limit
//   forget PORT                             its present connections lose all packets
//
// Port 0 belongs to the test itself, which no rate and no `forget` affects.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <linux/virtio_net.h>
#include <net/if.h>
#include <netinet/ip.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

enum { PORTS = 8, MAX_QUEUE_US = 100000, MAX_HELD_BYTES = 1 << 28, READS_PER_TURN = 32 };

typedef struct Packet {
  struct Packet *next;
  double dueUs;
  int length;
  unsigned char bytes[];
} Packet;

typedef struct {
  int delayUs, lossPpm, mtu, lowPort, highPort;
  Packet *first, *last;
  // By the TCP port of a client at the link's start: the epoch in which it has connected.
  unsigned char connectedIn[65536];
  unsigned char epoch;
} Link;

typedef struct {
  double bytesPerSecond, sendsUntilUs, receivesUntilUs;
} Port;

static Link links[PORTS][PORTS];
static Port ports[PORTS];
static int portAt[256];
static struct pollfd files[PORTS + 1];
static long heldBytes;

static double nowUs(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec * 1e6 + time.tv_nsec / 1e3;
}

static bool isForgotten(const Link *link, int clientPort) {
  return link->connectedIn[clientPort] != 0 && link->connectedIn[clientPort] <= link->epoch;
}

static bool isFiltered(Link *link, const Link *back, const struct tcphdr *tcp) {
  int source = ntohs(tcp->source), target = ntohs(tcp->dest);
  if (target >= link->lowPort && target <= link->highPort) return true;
  if (tcp->syn && !tcp->ack) link->connectedIn[source] = link->epoch + 1;
  return isForgotten(link, source) || isForgotten(back, target);
}

// Advances `*atUs` to when the packet has passed a wire. False if the wire's queue is full.
static bool pass(double *busyUntilUs, double bytesPerSecond, int length, double *atUs) {
  if (bytesPerSecond == 0) return true;
  if (*busyUntilUs > *atUs + MAX_QUEUE_US) return false;
  if (*busyUntilUs > *atUs) *atUs = *busyUntilUs;
  *busyUntilUs = *atUs += length * 1e6 / bytesPerSecond;
  return true;
}

// A frame may stand for many segments, which the receiving kernel takes as one.
static void forward(int from, const unsigned char *bytes, int length) {
  const struct virtio_net_hdr *offload = (const void *)bytes;
  const struct iphdr *ip = (const void *)(offload + 1);
  if (ip->version != 4 || portAt[ntohl(ip->saddr) & 255] != from) return;
  int to = portAt[ntohl(ip->daddr) & 255];
  if (to < 0) return;
  Link *link = &links[from][to];
  int largest = ntohs(ip->tot_len);
  if (ip->protocol == IPPROTO_TCP) {
    const struct tcphdr *tcp = (const void *)((const char *)ip + 4 * ip->ihl);
    if (isFiltered(link, &links[to][from], tcp)) return;
    if (offload->gso_size > 0) largest = 4 * ip->ihl + 4 * tcp->doff + offload->gso_size;
  }
  if (link->mtu > 0 && largest > link->mtu) return;
  if (random() % 1000000 < link->lossPpm || heldBytes > MAX_HELD_BYTES) return;
  double atUs = nowUs();
  if (from > 0 && to > 0) {
    if (!pass(&ports[from].sendsUntilUs, ports[from].bytesPerSecond, length, &atUs)) return;
    if (!pass(&ports[to].receivesUntilUs, ports[to].bytesPerSecond, length, &atUs)) return;
  }
  Packet *packet = malloc(sizeof *packet + length);
  *packet = (Packet){.dueUs = atUs + link->delayUs, .length = length};
  memcpy(packet->bytes, bytes, length);
  *(link->first ? &link->last->next : &link->first) = packet;
  link->last = packet;
  heldBytes += length;
}

// Delivers what is due, and returns the time until the next packet is.
static double deliver(void) {
  double atUs = nowUs(), waitUs = 500000;
  for (int n = 0; n < PORTS * PORTS; n++) {
    Link *link = &links[n / PORTS][n % PORTS];
    for (Packet *packet; (packet = link->first) && packet->dueUs <= atUs; free(packet)) {
      // EIO: the device is down.
      if (write(files[n % PORTS].fd, packet->bytes, packet->length) < 0 && errno != EIO) {
        perror("a packet is lost");
      }
      heldBytes -= packet->length;
      link->first = packet->next;
    }
    if (link->first && link->first->dueUs - atUs < waitUs) waitUs = link->first->dueUs - atUs;
  }
  return waitUs;
}

static void obey(void) {
  char line[200];
  int a, b, skipped;
  if (!fgets(line, sizeof line, stdin)) exit(0);
  if (sscanf(line, "address %d %d", &a, &b) == 2) {
    portAt[a] = b;
  } else if (sscanf(line, "link %d %d%n", &a, &b, &skipped) == 2) {
    Link *link = &links[a][b];
    sscanf(line + skipped, "%d %d %d %d %d", &link->delayUs, &link->lossPpm, &link->mtu,
           &link->lowPort, &link->highPort);
  } else if (sscanf(line, "rate %d %d", &a, &b) == 2) {
    ports[a].bytesPerSecond = b;
  } else if (sscanf(line, "forget %d", &a) == 1) {
    for (b = 1; b < PORTS; b++) links[a][b].epoch++, links[b][a].epoch++;
  } else {
    exit(1);
  }
  puts("ok");
}

int main(void) {
  // The offset aligns the IP header.
  static _Alignas(4) unsigned char buffer[2 + sizeof(struct virtio_net_hdr) + 65536];
  memset(portAt, -1, sizeof portAt);
  setbuf(stdin, NULL);
  setbuf(stdout, NULL);
  for (int n = 0; n < PORTS; n++) {
    struct ifreq request = {.ifr_flags = IFF_TUN | IFF_NO_PI | IFF_VNET_HDR};
    snprintf(request.ifr_name, IFNAMSIZ, "port%d", n);
    int fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
    if (ioctl(fd, TUNSETIFF, &request) || ioctl(fd, TUNSETOFFLOAD, TUN_F_CSUM | TUN_F_TSO4)) {
      perror("cannot make a TUN device");
      return 1;
    }
    files[n] = (struct pollfd){.fd = fd, .events = POLLIN};
  }
  files[PORTS] = (struct pollfd){.fd = STDIN_FILENO, .events = POLLIN};
  puts("ok");
  for (;;) {
    ppoll(files, PORTS + 1, &(struct timespec){.tv_nsec = 1000 * deliver()}, NULL);
    if (files[PORTS].revents) obey();
    for (int n = 0; n < PORTS; n++) {
      for (int reads = 0; files[n].revents && reads < READS_PER_TURN; reads++) {
        int length = read(files[n].fd, buffer + 2, sizeof buffer - 2);
        if (length <= 0) break;
        forward(n, buffer + 2, length);
      }
    }
  }
}
