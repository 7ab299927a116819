// Package rabbitmq makes RabbitMQ, from version 3.10 on, a broker for package messaging.
//
// A topic is a fanout exchange, and a group is a quorum queue that is bound to it, so a new group gets no older messages. An
// existing queue of that name is used as it is.
//
// The server takes a message back after 30 minutes, though its handler may still run: consumer_timeout sets another time. A member
// holds up to Prefetch messages of each topic, so if handlers take minutes, choose a small Prefetch.
//
// From version 4 on, queues that this package makes have no delivery limit. A queue that version 0.2.0 has made there drops a
// message after 20 deliveries, until a policy sets its delivery-limit to -1.
//
// The properties of another program's message arrive as the headers amqp-content-type, amqp-content-encoding, amqp-correlation-id,
// amqp-reply-to, amqp-type, amqp-app-id and amqp-routing-key. Publish sets the properties from these headers.
//
// It imports messaging.
package rabbitmq
