add_library(apex_tls STATIC tls/context.cc tls/openssl.cc tls/session.cc)
target_link_libraries(apex_tls PUBLIC apex_base ${CMAKE_DL_LIBS})

apex_test(tls session)
