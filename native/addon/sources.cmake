# Only the addon depends on Node. The headers come from the first `node` on the PATH whose
# installation has them, unless APEX_NODE_HEADERS names a folder that does. Nothing is downloaded.
string(REPLACE ":" ";" APEX_PATH "$ENV{PATH}")
foreach(folder IN LISTS APEX_PATH)
  if(NOT EXISTS "${APEX_NODE_HEADERS}/node_api.h" AND EXISTS "${folder}/node")
    execute_process(COMMAND "${folder}/node" -p "path.resolve(process.execPath,'../../include/node')"
                    OUTPUT_VARIABLE APEX_NODE_HEADERS OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
  endif()
endforeach()
if(NOT EXISTS "${APEX_NODE_HEADERS}/node_api.h" OR NOT EXISTS "${APEX_NODE_HEADERS}/uv.h")
  message(FATAL_ERROR "Node's headers node_api.h and uv.h are missing. Install them beside Node, "
                      "or pass -DAPEX_NODE_HEADERS=FOLDER or -DAPEX_ADDON=OFF.")
endif()
# When that Node is uninstalled, the next build looks for the headers again.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${APEX_NODE_HEADERS}/node_api.h)

# The bindings are a target of their own, so that they compile while the libraries do.
add_library(apex_bindings OBJECT addon/addon.cc addon/base.cc addon/bits.cc addon/disk.cc
            addon/load.cc addon/net.cc addon/tls.cc)
target_include_directories(apex_bindings SYSTEM PRIVATE ${APEX_NODE_HEADERS})
target_compile_definitions(apex_bindings PRIVATE NAPI_VERSION=8)

add_library(apex MODULE $<TARGET_OBJECTS:apex_bindings>)
target_link_libraries(apex PRIVATE apex_base apex_disk apex_load apex_net)
set_target_properties(apex PROPERTIES PREFIX "" SUFFIX ".node"
                      LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

# The packages' helper: the same objects, with the C++ library inside and without symbols.
if(NOT APEX_SANITIZE)
  add_library(apex_portable MODULE EXCLUDE_FROM_ALL $<TARGET_OBJECTS:apex_bindings>)
  target_link_libraries(apex_portable PRIVATE apex_base apex_disk apex_load apex_net)
  target_link_options(apex_portable PRIVATE -s -static-libstdc++
                      -Wl,--exclude-libs,ALL,--gc-sections)
  set_target_properties(apex_portable PROPERTIES PREFIX "" SUFFIX ".node" LINKER_LANGUAGE CXX
                        LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
endif()
