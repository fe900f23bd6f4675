#!/bin/sh
# Runs one member. Usage: sh member.sh a|b|c
export COXSWAIN_ID="$1"
export COXSWAIN_NAME=config
export COXSWAIN_DATA="/var/lib/coxswain"
export COXSWAIN_MEMBERS=a=a.internal:7400,b=b.internal:7400,c=c.internal:7400
export COXSWAIN_SECRET_FILE="/etc/coxswain/secret"
export COXSWAIN_HTTP=0.0.0.0:7480
export COXSWAIN_HTTP_URLS=https://a.internal:7480,https://b.internal:7480,https://c.internal:7480
export COXSWAIN_TOKENS="/etc/coxswain/tokens.json"
# A private authority of cert.pem, whose expiry the member then announces.
export COXSWAIN_CA_FILE="/etc/coxswain/ca.pem"

# A backup every day, and the log every ten seconds. Mount this directory from other hardware.
export COXSWAIN_BACKUP_FOLDER="/backup/config"
export COXSWAIN_BACKUP_EVERY_MS=86400000
export COXSWAIN_BACKUP_KEEP=7
export COXSWAIN_BACKUP_LOG_EVERY_MS=10000

# For a second region, enable these lines. Its members have them too, but with COXSWAIN_SITE=us and
# COXSWAIN_PEERS=main=https://config.internal. A new namespace needs a restart of both regions.
# export COXSWAIN_PEERS=us=https://config.us.internal
# export COXSWAIN_PEER_SECRET_FILE="/etc/coxswain/peer-secret"
# export COXSWAIN_REPLICATE=prod.shop,prod.stock

# Each caller takes a file descriptor. Node.js raises its limit to this one.
[ "$(ulimit -Hn)" = unlimited ] || [ "$(ulimit -Hn)" -ge 65536 ] || ulimit -n 65536 2>/dev/null ||
  echo "This host allows only $(ulimit -Hn) open files. For more callers, raise its hard limit." >&2

# For machines of your own, add --machines FILE below. A token that calls the machine shop, or runs
# the job shop/invoices, needs a grant for the namespace shop in tokens.json.
# Without npx in between, SIGTERM reaches the member.
exec node_modules/.bin/coxswain serve --edit --cert "/etc/coxswain/cert.pem" --key "/etc/coxswain/key.pem"
