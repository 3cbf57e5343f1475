add_library(apex_net STATIC
            net/address.cc net/batch.cc net/deadlines.cc net/delimiter.cc net/net_thread.cc
            net/net_thread_loop.cc net/poller.cc net/poller_loans.cc net/poller_reading.cc
            net/poller_rounds.cc net/poller_tls.cc net/poller_writing.cc net/sockets.cc)
target_link_libraries(apex_net PUBLIC apex_base apex_reader apex_tls)

apex_test(net delimiter)
apex_test(net poller)
apex_test(net faults)
apex_test(net loans)
apex_test(net net_thread)
apex_test(net rounds)
apex_test(net tls)
# The same tests, with the poller on its own thread.
if(APEX_TESTS)
  foreach(name poller faults loans rounds tls)
    add_test(NAME net/${name}_threaded COMMAND net_${name}_test)
    set_tests_properties(net/${name}_threaded PROPERTIES TIMEOUT 120 SKIP_RETURN_CODE 77
                         ENVIRONMENT APEX_TEST_NET_THREAD=on)
  endforeach()
  # This test wraps poll to make it fail.
  target_link_options(net_net_thread_test PRIVATE -Wl,--wrap=poll)
  target_link_options(net_faults_test PRIVATE -Wl,--wrap=accept4)
endif()
apex_fuzz(net delimiter)
