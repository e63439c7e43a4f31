module greetings

go 1.27.0

require (
	github.com/testcontainers/testcontainers-go v0.45.0
	github.com/testcontainers/testcontainers-go/modules/kafka v0.45.0
	github.com/twmb/franz-go v1.22.6
)
