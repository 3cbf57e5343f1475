add_library(apex_base STATIC base/bits.cc base/crc32c.cc base/key_lookup.cc base/pool.cc
            base/region.cc base/wakeup.cc base/wyhash.cc)
target_link_libraries(apex_base PUBLIC Threads::Threads)

apex_test(base bits)
apex_test(base block_queue)
apex_test(base crc32c)
apex_test(base pool)
apex_test(base queues)
apex_test(base region)
apex_test(base key_lookup)
apex_test(base wakeup)
apex_test(base wyhash)
apex_fuzz(base key_lookup)
