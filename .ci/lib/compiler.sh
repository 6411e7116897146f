# shellcheck shell=bash
# Settings that make the compiler faster, and do not change its output.

# The compiler's allocator, jemalloc, then asks Linux for huge pages, which many systems grant only on request.
export MALLOC_CONF=${MALLOC_CONF:-thp:always,metadata_thp:always}
