#!/bin/sh
{ echo "hello from sh"; cat; } |
  grapevine agent --json --exit-at-end --join "$1" |
  grep --line-buffered '"event":"delivery"'
