.PHONY: check soak trials build packages generate

# Everything that CI checks.
check:
	.ci/run

# Random tests and fuzzing with new seeds, for the time FOR. With RACE=true every test first runs under the race detector.
FOR = 30m
RACE = false
soak:
	.ci/run install
	clients/install
	go run ./integration/soak -for $(FOR) -race=$(RACE)

# Client libraries and other foreign programs, in all variants.
trials:
	.ci/trials

build:
	go build ./cmd/millrace

# Everything that a release consists of, in dist.
packages:
	deploy/packages/make

# Pages that are written from declarations in the code.
generate:
	go generate ./...
