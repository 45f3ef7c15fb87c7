// Makes every sync hang while the file $HUNG_DISK_SWITCH exists.

#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

static int once_released(long call, int file) {
    while (access(getenv("HUNG_DISK_SWITCH"), F_OK) == 0) usleep(20000);
    return syscall(call, file);
}

int fdatasync(int file) { return once_released(SYS_fdatasync, file); }

int fsync(int file) { return once_released(SYS_fsync, file); }
