# cmake -S . -B build -DCMAKE_PREFIX_PATH=DIR && cmake --build build
cmake_minimum_required(VERSION 3.16)
project(gavel_examples C CXX)
set(CMAKE_CXX_STANDARD 17)

find_package(gavel REQUIRED)
set(GAVEL_TARGET gavel::gavel CACHE STRING "gavel::gavel, or gavel::static")

add_executable(trade_c trade.c)
target_link_libraries(trade_c PRIVATE ${GAVEL_TARGET})

add_executable(trade_cpp trade.cpp)
target_link_libraries(trade_cpp PRIVATE ${GAVEL_TARGET})
