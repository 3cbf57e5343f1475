#!/bin/sh
# writer.sh PORT PREFIX: writes with redis-cli until it is stopped.
# test/system/redis/programs.ts describes what a writer prints.
number=0
while :; do
  reply=$(redis-cli -p "$1" SET "$2:$number" "value $number." 2>&1)
  if [ "$reply" = OK ]; then echo "ack $number"; else echo "error $reply"; fi
  number=$((number + 1))
  sleep 0.05
done
