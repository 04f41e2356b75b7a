/* Preloaded into Chromium, which otherwise fails its requests with ERR_NETWORK_CHANGED whenever another test
 * adds an address to this machine. browser.py compiles it. */
#define _GNU_SOURCE
#include <errno.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

int socket(int domain, int type, int protocol)
{
    if (domain != AF_NETLINK) return (int)syscall(SYS_socket, domain, type, protocol);
    errno = EAFNOSUPPORT;
    return -1;
}
