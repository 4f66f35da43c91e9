#!/bin/sh
# Prints the folder with the Mosquitto and the RabbitMQ that tests start, and installs them from conda-forge if it is missing.
set -eu
prefix=$(sh "$(dirname "$0")/conda-install.sh" mosquitto==2.0.20 rabbitmq-server==4.2.5)
echo "$prefix"
