// Replaces the benchmark's src/platform.cpp, which queries a cloud's metadata service after every
// run to describe the host. Nothing that is timed or checked depends on it.
#include <string>

std::string platform_fingerprint_json() { return "null"; }
