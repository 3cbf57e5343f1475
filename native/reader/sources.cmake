add_library(apex_reader STATIC reader/confirm_frame.cc reader/confirmer.cc
            reader/counts.cc reader/reader.cc reader/replies.cc reader/request.cc reader/shared.cc)
target_link_libraries(apex_reader PUBLIC apex_base)

apex_test(reader confirmer)
apex_test(reader gate)
apex_fuzz(reader confirmer)
apex_fuzz(reader reader)
