# Creates the missing secrets of a cluster and prints their names. Existing files are kept.
# Arguments: the folder; `fix` if there are FIX gateways; each host's name, admin and FIX address.
set -eu
umask 077
mkdir -p "$1/hosts"
cd "$1"
gateways=$2
shift 2

missing() { [ ! -s "$1" ] && echo "$1"; }
certificate() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "$@"; }
# An Ed25519 key is the last 32 bytes of its DER form.
raw_key() { openssl pkey -outform DER "$@" | tail -c 32 | od -An -v -tx1 | tr -d ' \n'; }

for name in cluster.key admin.token metrics.token; do
    if missing $name; then openssl rand -hex 32 >$name; fi
done

if [ ! -s probe.key ] && missing keys.toml; then
    pair=$(openssl genpkey -algorithm ed25519)
    echo "$pair" | raw_key >probe.key
    printf '[[key]]\nid = 1\nname = "probe"\nrole = "read"\npublic_key = "%s"\n' \
        "$(echo "$pair" | raw_key -pubout)" >keys.toml
elif [ ! -s probe.key ] || [ ! -s keys.toml ]; then
    echo "probe.key and keys.toml belong together. Restore the missing one, or add a key with" \
        "the role \"read\": gaveld --make-key probe.key >> keys.toml" >&2
    exit 1
fi

if missing ca.crt; then
    certificate -days 3650 -subj "/CN=Gavel admin CA" -keyout ca.key -out ca.crt \
        -addext keyUsage=critical,keyCertSign
fi

# Arguments: the folder, a host's name, and the address that its certificate is for.
issue() {
    if missing "$1/$2.crt" || missing "$1/$2.key"; then
        certificate -days 825 -subj "/CN=$3" -keyout "$1/$2.key" -out "$1/$2.crt" \
            -CA ca.crt -CAkey ca.key -addext basicConstraints=critical,CA:FALSE \
            -addext extendedKeyUsage=serverAuth -addext "subjectAltName=IP:$3,DNS:$2"
    fi
}

if [ "$gateways" = fix ]; then
    mkdir -p fix
    if missing fix/gateway.token; then openssl rand -hex 32 >fix/gateway.token; fi
    if missing fix/gateway.key || missing fix/gateway.pub; then
        pair=$(openssl genpkey -algorithm ed25519)
        echo "$pair" | raw_key >fix/gateway.key
        echo "$pair" | raw_key -pubout >fix/gateway.pub
    fi
fi

while [ $# -gt 0 ]; do
    issue hosts "$1" "$2"
    if [ "$gateways" = fix ]; then issue fix "$1" "$3"; fi
    shift 3
done
