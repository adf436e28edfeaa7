# Creates the missing secrets of a directory and prints their names. Existing files are kept.
# Arguments: the folder, then host=NAME=ADDRESS, password=USER or certificate=USER.
set -eu
umask 077
mkdir -p "$1/hosts" "$1/users"
cd "$1"
shift

missing() { [ ! -s "$1" ] && echo "$1"; }
certificate() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "$@"; }
# Arguments: the files' stem, the common name, further flags.
issue() {
    stem=$1 subject=$2
    shift 2
    if missing "$stem.crt" || missing "$stem.key"; then
        certificate -days 825 -subj "/CN=$subject" -keyout "$stem.key" -out "$stem.crt" \
            -CA ca.crt -CAkey ca.key -addext basicConstraints=critical,CA:FALSE "$@"
    fi
}

if missing cluster.key; then openssl rand -hex 32 >cluster.key; fi
if missing ca.crt; then
    certificate -days 3650 -subj "/CN=Gavel directory CA" -keyout ca.key -out ca.crt \
        -addext keyUsage=critical,keyCertSign
fi

for wanted; do
    name=${wanted#*=}
    case $wanted in
    host=*)
        address=${name#*=} name=${name%%=*}
        issue "hosts/$name" "$name" -addext extendedKeyUsage=serverAuth \
            -addext "subjectAltName=IP:$address,DNS:$name"
        ;;
    certificate=*) issue "users/$name" "$name" -addext extendedKeyUsage=clientAuth ;;
    password=*)
        if missing "users/$name.token"; then openssl rand -hex 32 >"users/$name.token"; fi
        ;;
    esac
done
