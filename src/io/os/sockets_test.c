#include "base/test.h"
#include "os/os.h"

TEST(a_free_port_is_given_once_and_can_be_listened_on)
{
    static bool given[UINT16_MAX + 1];
    for (int i = 0; i < 400; i++) {
        uint16_t port = os_free_port();
        CHECK(port && !given[port]);
        given[port] = true;
        int fd = os_listen_plain("127.0.0.1", port, &port);
        CHECK(fd >= 0);
        os_close(NULL, fd);
    }
}

TEST_MAIN
