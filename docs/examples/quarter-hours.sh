#!/bin/sh
# Prints the table of a day's quarter-hour contracts, for `gavel venue apply`. It needs GNU date.
set -eu
export TZ=Europe/Berlin
day=$(date -d "${1:?name the day of delivery, as YYYY-MM-DD or tomorrow}" +%F)
begins=$(date -d "$day" +%s)
ends=$(date -d "$day + 1 day" +%s)

echo name,expires,tick,lot,price_min,price_max,multiplier,currency,calendar,band_dynamic,band_action
# Trading ends five minutes before delivery begins.
seq -f @%.0f $((begins - 300)) 900 $((ends - 900)) | date -Iseconds -f - | awk -v day="$day" '{
    printf "%s-Q%03d,%s,0.01,0.1,-9999,9999,0.25,EUR,power,200,auction\n", day, NR, $0
}'
