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

# These three are only for peers and devices.
export COXSWAIN_SITE=centre
export COXSWAIN_DEVICES=true
export COXSWAIN_CA_FILE="/etc/coxswain/ca.pem"

# Without npx in between, SIGTERM reaches the member.
exec node_modules/.bin/coxswain serve --edit --cert "/etc/coxswain/cert.pem" --key "/etc/coxswain/key.pem"
