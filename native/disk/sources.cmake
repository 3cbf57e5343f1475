add_library(apex_disk STATIC disk/aio.cc disk/disk.cc disk/file_io.cc disk/files.cc
            disk/performer.cc)
target_link_libraries(apex_disk PUBLIC apex_base)

apex_test(disk disk)
# This test wraps system calls to inject rare kernel results.
apex_test(disk faults)
apex_test(disk aio)
if(APEX_TESTS)
  target_link_options(disk_faults_test PRIVATE -Wl,--wrap=pwrite -Wl,--wrap=pwritev
                      -Wl,--wrap=pread -Wl,--wrap=fdatasync -Wl,--wrap=fstatvfs)
  target_link_options(disk_aio_test PRIVATE -Wl,--wrap=syscall -Wl,--wrap=pwrite
                      -Wl,--wrap=pwritev -Wl,--wrap=fdatasync)
endif()
apex_fuzz(disk operations)
