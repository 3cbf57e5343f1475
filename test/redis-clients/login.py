"""python3 login.py URL AUTHORITY KEY: increments KEY with redis-py, and prints the result or the error."""

import sys

import redis

url, authority, key = sys.argv[1:]
client = redis.from_url(url, ssl_ca_certs=authority, socket_timeout=120, socket_connect_timeout=120)
try:
    print(client.incr(key))
except redis.RedisError as error:
    print(f"{type(error).__name__}: {error}")
