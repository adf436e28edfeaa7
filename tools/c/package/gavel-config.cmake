# Defines gavel::gavel, the shared library, and gavel::static.
if(NOT TARGET gavel::gavel)
  get_filename_component(_gavel_prefix "${CMAKE_CURRENT_LIST_DIR}/../../.." REALPATH)

  add_library(gavel::gavel SHARED IMPORTED)
  set_target_properties(gavel::gavel PROPERTIES
    IMPORTED_LOCATION "${_gavel_prefix}/lib/{soname}"
    IMPORTED_SONAME "{soname}"
    INTERFACE_INCLUDE_DIRECTORIES "${_gavel_prefix}/include")

  string(REPLACE " " ";" _gavel_system_libraries "{system_libraries}")
  add_library(gavel::static STATIC IMPORTED)
  set_target_properties(gavel::static PROPERTIES
    IMPORTED_LOCATION "${_gavel_prefix}/lib/libgavel.a"
    INTERFACE_INCLUDE_DIRECTORIES "${_gavel_prefix}/include"
    INTERFACE_LINK_LIBRARIES "${_gavel_system_libraries}")

  unset(_gavel_prefix)
  unset(_gavel_system_libraries)
endif()
