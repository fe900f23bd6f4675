# shellcheck shell=bash
# The steps that .ci/run and .ci/search share. Both source this file from the repository's root.

# Runs a command, and says how long it took.
stage() {
  local started=$SECONDS code=0
  echo "== $*"
  "$@" || code=$?
  echo "== $*: $((SECONDS - started)) s, exit code $code"
  return "$code"
}

# The tests start servers and a browser from these programs. Without them, tests would be skipped.
install_programs() {
  local missing=() sudo=()
  compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null || missing+=(postgresql)
  command -v mariadbd >/dev/null || missing+=(mariadb-server)
  command -v redis-server >/dev/null || missing+=(redis-server)
  command -v chromium >/dev/null || missing+=(chromium)
  command -v nginx >/dev/null || missing+=(nginx)
  command -v curl >/dev/null || missing+=(curl)
  if ((${#missing[@]} == 0)) && command -v promtool >/dev/null; then return; fi
  ((EUID == 0)) || sudo=(sudo --non-interactive)
  "${sudo[@]}" apt-get update -qq &&
    "${sudo[@]}" env DEBIAN_FRONTEND=noninteractive \
      apt-get install -qq -y --no-install-recommends "${missing[@]}" &&
    unpack_promtool
}

# In Debian 12, promtool is part of a package whose installation would start a service.
unpack_promtool() (
  if command -v promtool >/dev/null; then return; fi
  local package=prometheus
  if apt-cache show promtool 2>/dev/null | grep '^Package:' >/dev/null; then package=promtool; fi
  cd "$downloads" && apt-get download -qq "$package" && dpkg-deb -x "$package"_*.deb prometheus
)

# Installs the package $2 from conda-forge into the folder $1.
install_from_conda() {
  timeout 300 micromamba create -q -y -p "$1" --override-channels -c conda-forge "$2" >/dev/null
}

# The tests of S3 start this server. Debian does not have it.
install_seaweedfs() {
  if command -v weed >/dev/null; then return; fi
  if ! command -v micromamba >/dev/null; then
    echo 'The tests with S3 are skipped: neither weed nor micromamba is installed.'
    return
  fi
  install_from_conda "$downloads/seaweedfs" seaweedfs=4.18
}

install_all() {
  local programs driver seaweedfs
  echo "node $(node --version), npm $(npm --version)"
  stage install_programs &
  programs=$!
  stage install_seaweedfs &
  seaweedfs=$!
  PATH=$PATH:$downloads/seaweedfs/bin:$downloads/prometheus/usr/bin
  stage npm ci --prefix test/databases &
  driver=$!
  stage npm ci
  wait "$driver"
  wait "$programs"
  wait "$seaweedfs"
}

PATH=$PATH:/usr/sbin
# With this variable, each run of Vitest lists its slowest files.
export CI=true
# Test data from other projects, which CONTRIBUTING.md describes.
if [[ -d ../shared/data ]]; then export REFERENCE_DATA=${REFERENCE_DATA:-$PWD/../shared/data}; fi

downloads=$(mktemp -d)
trap 'rm -rf "$downloads"' EXIT
