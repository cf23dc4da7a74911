#!/usr/bin/env bash
# A real round in containers: 100 peers in 8 containers and a learner, on bundled data.
#
#     bash examples/compose.sh
#
# It needs Docker with Compose 2.20 or later. The first run builds the images, which takes a few minutes and needs the
# internet. Each run gets a new folder below runs/ in the working directory, and leaves Docker's volumes in place.
# docs/reference/containers.md says how to delete both.
#
# The learner trains only on the reports, but it loads these bundled data with their labels, to score its model. The
# folder has every key and every label, and each further run releases the labels again. That suits only public data.
set -euo pipefail

mkdir -p runs
cd "$(mktemp -d runs/compose-XXXXXX)"

p2p-labeldp deploy compose breast-cancer --peers 100 --shards 8 --out trial
trap 'docker compose -f trial/compose.yaml down' EXIT  # removes the containers, also if a step fails

docker compose -f trial/compose.yaml up  # runs the round, and ends when it is over
# `up` succeeds even if the round fails, so look at the learner's exit status.
status=$(docker compose -f trial/compose.yaml ps --all --format '{{.ExitCode}}' learner)
if [ "$status" != 0 ]; then
    echo "The round gave no model: the learner's exit status is $status." >&2
    exit 1
fi
docker compose -f trial/compose.yaml cp learner:/state/result/. trial-result
p2p-labeldp verify trial-result  # checks the signatures, and computes the guarantee again
p2p-labeldp predict trial-result trial/held-out.csv --out predictions.csv  # tests the model
p2p-labeldp report trial-result  # writes a page about the round
echo "The result is in $PWD/trial-result."
