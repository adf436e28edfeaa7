"""The package: its examples with each compiler and build tool, its symbols, and its ABI."""

import os
import re
from collections.abc import Iterator
from pathlib import Path

import pytest

import builds
import venues
from builds import PREFIX, run

HEADER = (PREFIX / "include/gavel.h").read_text()
CODE = re.sub(r"//.*", "", HEADER)
FUNCTIONS = re.findall(r"^([a-z][\w *]*?)(\w+)\(([^)]*)\);", CODE, re.MULTILINE)
COMPILERS = {"gcc": "g++", "clang": "clang++"}
# These structs are elements of arrays or parts of others, so they cannot grow.
FIXED = {
    "money",
    "asset",
    "fees",
    "level",
    "level_change",
    "tick_row",
    "lost_request",
    "checkpoint",
    "quote_entry",
    "quote_side",
    "protection_limits",
    "rejected_entry",
}
# The manual promises that the library loads with this glibc.
GLIBC_MAX = (2, 34)


@pytest.fixture(scope="module")
def address(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    with venues.node(tmp_path_factory.mktemp("node")) as address:
        yield address


@pytest.fixture(scope="module")
def usr(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The Debian package, unpacked outside the checkout."""
    root = tmp_path_factory.mktemp("package")
    run("dpkg-deb", "--extract", os.environ["GAVEL_C_PACKAGE"], root)
    return root / "usr"


def assert_trades(program: Path, address: str, usr: Path, is_static: bool) -> None:
    assert ("libgavel.so.1" in run("readelf", "--dynamic", program)) != is_static
    assert run(program, address, LD_LIBRARY_PATH=usr / "lib").count("trades 10 at 100\n") == 2


@pytest.mark.parametrize("compiler", COMPILERS)
@pytest.mark.parametrize("name", ["trade.c", "trade.cpp"])
def test_an_example_builds_by_pkg_config(
    tmp_path: Path, usr: Path, address: str, compiler: str, name: str
) -> None:
    # No -std is given: the flags of pkg-config are enough with each compiler's default.
    driver = compiler if name.endswith(".c") else COMPILERS[compiler]
    unit, program = tmp_path / "trade.o", tmp_path / "trade"
    cflags = run("pkg-config", "--cflags", "gavel", PKG_CONFIG_PATH=usr / "lib/pkgconfig").split()
    run(driver, *builds.WARNINGS, *cflags, "-c", usr / builds.EXAMPLES / name, "-o", unit)
    for package in ["gavel", "gavel-static"]:
        run(driver, unit, *builds.flags(package, usr), "-o", program)
        assert_trades(program, address, usr, package == "gavel-static")


@pytest.mark.parametrize("compiler", COMPILERS)
def test_the_examples_build_by_cmake(
    tmp_path: Path, usr: Path, address: str, compiler: str
) -> None:
    warnings = " ".join(builds.WARNINGS)
    tools = {"CC": compiler, "CXX": COMPILERS[compiler], "CFLAGS": warnings, "CXXFLAGS": warnings}
    for target in ["gavel::gavel", "gavel::static"]:
        settings = [f"-DCMAKE_PREFIX_PATH={usr}", f"-DGAVEL_TARGET={target}"]
        run("cmake", "-S", usr / builds.EXAMPLES, "-B", tmp_path, *settings, **tools)
        run("cmake", "--build", tmp_path)
        for name in ["trade_c", "trade_cpp"]:
            assert_trades(tmp_path / name, address, usr, target == "gavel::static")


@pytest.mark.parametrize("name", ["trade.c", "trade.cpp"])
def test_an_example_signs_on_with_a_key_and_is_clean_under_valgrind(
    tmp_path: Path, name: str
) -> None:
    program = builds.build(PREFIX / builds.EXAMPLES / name, tmp_path)
    keys = tmp_path / "keys.toml"
    keys.write_text(venues.run("gaveld", "--make-key", tmp_path / "a.key"))
    with venues.node(tmp_path, f'[sessions]\nkeys = "{keys}"\n') as address:
        assert run(*builds.VALGRIND, program, address, tmp_path / "a.key").count("trades") == 2
        with pytest.raises(AssertionError, match="Credentials"):
            run(program, address)


def test_the_first_program_of_the_manual_trades(tmp_path: Path, address: str) -> None:
    page = (PREFIX / "share/doc/libgavel-dev/c.md").read_text()
    first, loop = re.findall(r"```cpp\n(.*?)```", page, re.DOTALL)
    source = tmp_path / "first.cpp"
    source.write_text(f"{first}void only_compiled() {{{loop}}}")
    assert run(builds.build(source, tmp_path), address) == "10 at 100.25\n"


@pytest.mark.parametrize("compiler", COMPILERS)
def test_each_header_stands_alone_under_strict_warnings(compiler: str) -> None:
    strict = [*builds.WARNINGS, "-pedantic", "-Wconversion", "-Wshadow", "-fsyntax-only"]
    strict.append(f"-I{PREFIX}/include")
    run(compiler, "-std=c99", *strict, "-include", "gavel.h", "-xc", "/dev/null")
    run(COMPILERS[compiler], "-std=c++20", *strict, "-include", "gavel.hpp", "-xc++", "/dev/null")


def test_each_function_has_a_comment_and_says_who_owns_a_pointer_that_it_gives() -> None:
    for result, name, parameters in FUNCTIONS:
        comment = re.search(rf"((?:^//.*\n)+).*\b{name}\(", HEADER, re.MULTILINE)
        assert comment, name
        assert "owns" in comment[1] or ("*" not in result and "**" not in parameters), name


def test_each_function_returns_when_all_its_pointers_are_null(tmp_path: Path) -> None:
    calls = []
    for result, name, parameters in FUNCTIONS:
        if result == "gavel_status ":
            zeros = [
                "(gavel_money){0, 0}" if "gavel_money" in it else "0"
                for it in parameters.split(",")
            ]
            status = "GAVEL_OK" if name.endswith("_close") else "GAVEL_ERROR_ARGUMENT"
            calls.append(f"assert({name}({', '.join(zeros)}) == {status});")
    assert len(calls) == len(FUNCTIONS) - 2
    source = tmp_path / "nulls.c"
    source.write_text(f"#include <assert.h>\n#include <gavel.h>\nint main() {{{''.join(calls)}}}")
    run(builds.build(source, tmp_path))


def test_the_libraries_define_the_functions_of_the_header_and_nothing_else(usr: Path) -> None:
    for option, library in [("--extern-only", "libgavel.a"), ("--dynamic", "libgavel.so")]:
        symbols = run("nm", "--defined-only", option, usr / "lib" / library)
        defined = re.findall(r"^\w+ \w (\S+)$", symbols, re.MULTILINE)
        assert sorted(defined) == sorted(name for _, name, _ in FUNCTIONS)


def test_the_package_names_the_glibc_that_the_library_needs(usr: Path) -> None:
    symbols = run("nm", "--dynamic", "--undefined-only", usr / "lib/libgavel.so")
    needed = max((int(a), int(b)) for a, b in re.findall(r"GLIBC_(\d+)\.(\d+)", symbols))
    assert needed <= GLIBC_MAX
    depends = run("dpkg-deb", "--field", os.environ["GAVEL_C_PACKAGE"], "Depends")
    assert f"libc6 (>= {needed[0]}.{needed[1]})" in depends


@pytest.mark.parametrize("options", ["-Cpanic=unwind", "-Cpanic=abort -Clto=fat"])
def test_the_static_library_links_beside_another_rust_library(
    tmp_path: Path, address: str, options: str
) -> None:
    source, other, needs = tmp_path / "other.rs", tmp_path / "libother.a", tmp_path / "needs"
    source.write_text(
        '#[no_mangle] pub extern "C" fn other() -> usize {'
        "std::panic::catch_unwind(|| std::env::args().count()).unwrap() }"
    )
    printed = f"--print=native-static-libs={needs}"
    run("rustc", "--crate-type=staticlib", *options.split(), printed, source, "-o", other)
    ours = builds.flags("gavel-static")
    assert set(needs.read_text().split()) - {"-lgcc_s", "-lc"} <= set(ours)
    unit, program = tmp_path / "host.o", tmp_path / "host"
    run("gcc", f"-I{PREFIX}/include", "-c", builds.PROGRAMS / "host.c", "-o", unit)
    for libraries in [[other, *ours], [*ours, other]]:
        run("gcc", unit, "-Wl,--require-defined=other", *libraries, "-o", program)
        run(program, "panic", address)


def abi(folder: Path) -> set[str]:
    """Each constant, function and field of the header, as a program that uses them sees them."""
    facts = set(re.findall(r"^#define (GAVEL_(?!API_VERSION)\w+ -?\d+)$", CODE, re.MULTILINE))
    facts |= set(re.findall(r"^typedef \w+ \w+;$", CODE, re.MULTILINE))
    for result, name, parameters in FUNCTIONS:
        types = [re.sub(r"\w+$", "", it.strip()).strip() for it in parameters.split(",")]
        facts.add(f"{result}{name}({', '.join(types)})")
    prints = []
    for name, body in re.findall(r"typedef (?:struct|union) (\w+) \{(.*?)\}", CODE, re.DOTALL):
        for field in re.findall(r"^ +(.*?)(\w+)(\[\d+\])?;", body, re.MULTILINE):
            if field[1] != "reserved":
                place = f"offsetof({name}, {field[1]})"
                prints.append(f'printf("{name}: {"".join(field)} at %zu\\n", {place});')
        if name.removeprefix("gavel_") in FIXED:
            prints.append(f'printf("{name}: %zu bytes\\n", sizeof({name}));')
    source = folder / "abi.c"
    source.write_text(f"#include <gavel.h>\n#include <stdio.h>\nint main() {{{''.join(prints)}}}")
    return facts | set(run(builds.build(source, folder)).splitlines())


def test_a_program_of_an_earlier_release_finds_everything_in_its_place(tmp_path: Path) -> None:
    recorded = set((Path(__file__).parent / "abi.txt").read_text().splitlines())
    found = abi(tmp_path)
    assert not recorded - found, "this breaks programs that are already built"
    added = "\n".join(sorted(found - recorded))
    assert not added, f"raise GAVEL_API_VERSION, and add these lines to abi.txt:\n{added}"


def test_no_struct_that_begins_with_its_size_has_padding(tmp_path: Path) -> None:
    checks = []
    for name, body in re.findall(r"struct (\w+) \{(\s+uint32_t size;.*?)\}", CODE, re.DOTALL):
        fields = re.findall(r"(\w+)(?:\[\d+\])?;", body)
        total = " + ".join(f"sizeof(({name} *)0)->{field}" for field in fields)
        checks.append(f'_Static_assert({total} == sizeof({name}), "{name}");')
    assert checks
    source = tmp_path / "padding.c"
    source.write_text(f"#include <gavel.h>\n{''.join(checks)}\nint main() {{}}")
    builds.build(source, tmp_path)
