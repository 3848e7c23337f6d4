#!/bin/sh
# fetch.sh PROGRAM [ARGUMENT...]: runs a program of the archive that $URL, $VERSION and $SHA256 name.
# Each version is fetched once, and stays in the cache for restarts and rollbacks.
set -eu
if ! echo "$SHA256" | grep -Eqx '[0-9a-fA-F]{64}'; then
        echo "SHA256=$SHA256: expected the 64 hexadecimal digits that sha256sum prints" >&2
        exit 1
fi
folder=$CACHE_DIRECTORY/$VERSION-$SHA256
program=$1
shift

if [ ! -d "$folder" ]; then
        work=$(mktemp -d "$CACHE_DIRECTORY/.fetch.XXXXXX")
        trap 'rm -rf "$work"' EXIT
        curl --fail --silent --show-error --location --retry 3 --output "$work/archive" --url "$URL/$program-$VERSION.tar.gz"
        echo "$SHA256  $work/archive" | sha256sum --check --quiet
        mkdir "$work/files"
        tar --extract --file "$work/archive" --directory "$work/files"
        # Another instance may have been faster.
        mv -T "$work/files" "$folder" || test -d "$folder"
        rm -rf "$work"
fi
exec "$folder/$program" "$@"
