#!/usr/bin/env bash
# Prints "ADDRESS NAME" for each managed method of a native binary, in the order of the addresses.
#   eng/method-order/list.sh BINARY      the binary must have its symbols
set -euo pipefail
export LC_ALL=C
objdump --syms --section __managedcode "$1" | awk '$3 == "F" { print $1, $NF }' | sort
