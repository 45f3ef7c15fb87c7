// Makes every sync hang while the file $HUNG_DISK_SWITCH exists.

#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

int fdatasync(int file) {
    while (access(getenv("HUNG_DISK_SWITCH"), F_OK) == 0) usleep(20000);
    return syscall(SYS_fdatasync, file);
}
