# Fits an order archive to a restored venue, and prints the subfolder that keeps the old archive.
# Arguments: the archive's folder, the restored record, and what has to go:
#   later  the files with later records; the subfolder gets hard links to all files
#   all    all files, unless a member that shares the folder has continued the archive
set -eu
[ -d "$1" ] || exit 0
cd "$1"
parts=$(ls | grep -xE '[0-9]{9}|pruned') || exit 0
# The first file with a later record. Nothing is kept of an archive that cannot be read.
if listed=$(gavel data archive ls . --files --from "$(($2 + 1))"); then
    later=$(echo "$listed" | awk 'NR == 2 { print $1 }')
    case $3:$later in later: | all:?*) exit 0 ;; esac
else
    later=
fi

aside=$(mktemp -d "set-aside-$(date -u +%Y%m%dT%H%M%SZ)-XXX")
chmod --reference=. "$aside"
echo "$PWD/$aside"
# The kernel refuses a link to a file that another user has written.
if [ -z "$later" ] || ! cp -al -t "$aside" $parts; then
    find "$aside" -mindepth 1 -delete
    exec mv -t "$aside" $parts
fi
# The newest go first, so that an interruption leaves no hole.
find $parts -name '*.gva' | sort -r | awk -F/ -v later="$later" '$2 + 0 >= later' | xargs rm -f
find $parts -type d -empty -delete
ls | grep -qxE '[0-9]{9}' || rm -f pruned
