// Adds 200 ms to every sync while the file $SLOW_DISK_SWITCH exists, and appends a byte to that file each time.

#include <fcntl.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

static int delayed(long call, int file) {
    const char *path = getenv("SLOW_DISK_SWITCH");
    int log = path ? open(path, O_WRONLY | O_APPEND) : -1;
    if (log >= 0) {
        if (write(log, ".", 1) == 1) usleep(200000);
        close(log);
    }
    return syscall(call, file);
}

int fsync(int file) { return delayed(SYS_fsync, file); }
int fdatasync(int file) { return delayed(SYS_fdatasync, file); }
