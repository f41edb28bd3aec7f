#!/bin/sh
# Usage: image-files.sh BINARY DIRECTORY
# Collects the files of the container image, which has no shell to create them.
set -eu
umask 022
install -D "$1" "$2/root/usr/local/bin/coordd"
install -D -m 0644 /etc/ssl/certs/ca-certificates.crt "$2/root/etc/ssl/certs/ca-certificates.crt"
install -d -m 1777 "$2/root/tmp"
install -d "$2/data"
printf '%s\n' root:x:0:0::/:/sbin/nologin coordd:x:10001:10001::/data:/sbin/nologin >"$2/root/etc/passwd"
printf '%s\n' root:x:0: coordd:x:10001: >"$2/root/etc/group"
