// Calls the management API through rabbit-hole: driver COMMAND URL. It prints each failed claim, and then exits with 1.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path"
	"time"

	rh "github.com/michaelklishin/rabbit-hole/v3"
)

const vhost, user = "shop/eu", "Shop-App"

type table = map[string]any

var api *rh.Client
var failed bool

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// Compares as JSON, in which all numbers have one type.
func same(claim string, actual, expected any) {
	if got, want := string(must(json.Marshal(actual))), string(must(json.Marshal(expected))); got != want {
		failed = true
		fmt.Printf("FAILED %s: %s, expected %s\n", claim, got, want)
	}
}

func list(values ...any) []any { return values }

func status[T any](_ T, err error) int {
	var answer rh.ErrorResponse
	if errors.As(err, &answer) {
		return answer.StatusCode
	}
	return must(http.StatusOK, err)
}

// Makes the calls of the Terraform provider's resources, and reads each back. The second round is an update.
func apply(round int) rh.BindingInfo {
	description, limit := fmt.Sprint("Shop ", round), 10*round
	must(api.PutVhost(vhost, rh.VhostSettings{Description: description, Tags: rh.VhostTags{"eu", "prod"}, DefaultQueueType: "quorum"}))
	must(api.DeleteVhostLimits(vhost, rh.VhostLimits{"max-connections", "max-queues"}))
	limits := rh.VhostLimitsValues{"max-connections": limit, "max-queues": limit + 1}
	must(api.PutVhostLimits(vhost, limits))
	host := must(api.GetVhost(vhost))
	same("vhost", list(host.Description, host.Tags, host.DefaultQueueType, host.Tracing), list(description, "eu,prod", "quorum", false))
	same("vhost limits", must(api.GetVhostLimits(vhost)), []rh.VhostLimitsInfo{{Vhost: vhost, Value: limits}})

	tags := rh.UserTags{"management", "impersonator", "team-a"}[:4-round]
	must(api.PutUser(user, rh.UserSettings{Password: fmt.Sprint("pass", round), Tags: tags}))
	userLimits := rh.UserLimitsValues{"max-connections": limit, "max-channels": limit}
	must(api.PutUserLimits(user, userLimits))
	same("user limits", must(api.GetUserLimits(user)), []rh.UserLimitsInfo{{User: user, Value: userLimits}})

	given := []rh.Permissions{{Configure: ".*", Write: ".*", Read: ".*"}, {Write: "orders.*", Read: `^(orders|amq\.gen-.+)$`}}[round-1]
	must(api.UpdatePermissionsIn(vhost, user, given))
	permission := must(api.GetPermissionsIn(vhost, user))
	same("permissions", rh.Permissions{Configure: permission.Configure, Write: permission.Write, Read: permission.Read}, given)
	same("tags", must(api.GetUser(user)).Tags, tags)

	write := []string{"^$", ".*"}[round-1]
	must(api.ClearTopicPermissionsIn(vhost, user))
	must(api.UpdateTopicPermissionsIn(vhost, user, rh.TopicPermissions{Exchange: "amq.topic", Write: write, Read: ".*"}))
	same("topic permissions", must(api.GetTopicPermissionsIn(vhost, user)),
		[]rh.TopicPermissionInfo{{User: user, Vhost: vhost, Exchange: "amq.topic", Write: write, Read: ".*"}})

	ofExchange := table{"alternate-exchange": "amq.fanout"}
	must(api.DeclareExchange(vhost, "events", rh.ExchangeSettings{Type: "topic", Durable: true, Arguments: ofExchange}))
	exchange := must(api.GetExchange(vhost, "events"))
	same("exchange", list(exchange.Type, exchange.Durable, exchange.AutoDelete, exchange.Arguments), list("topic", true, false, ofExchange))

	policy := rh.Policy{Vhost: vhost, Name: "cap", Pattern: "^orders", ApplyTo: "queues", Priority: round, Definition: table{"max-length": limit}}
	must(api.PutPolicy(vhost, "cap", policy))
	same("policy", must(api.GetPolicy(vhost, "cap")), policy)

	ofQueue := table{"x-queue-type": "quorum", "x-message-ttl": 60000}
	must(api.DeclareQueue(vhost, "orders", rh.QueueSettings{Durable: true, Arguments: ofQueue}))
	queue := must(api.GetQueue(vhost, "orders"))
	same("queue", list(queue.Durable, queue.AutoDelete, queue.Arguments, queue.Policy), list(true, false, ofQueue, "cap"))

	binding := rh.BindingInfo{Source: "events", Vhost: vhost, Destination: "orders", DestinationType: "queue", RoutingKey: "order/#", Arguments: table{"a": "b"}}
	binding.PropertiesKey = must(url.PathUnescape(path.Base(must(api.DeclareBinding(vhost, binding)).Header.Get("Location"))))
	same("binding", must(api.ListQueueBindingsBetween(vhost, "events", "orders")), list(binding))
	return binding
}

func resources() {
	apply(1)
	binding := apply(2)
	same("operator policy", status(api.PutOperatorPolicy(vhost, "cap", rh.OperatorPolicy{Pattern: "."})), 400)
	same("operator policies", len(must(api.ListOperatorPolicies())), 0)

	must(api.DeleteBinding(vhost, binding))
	same("deleted binding", len(must(api.ListQueueBindingsBetween(vhost, "events", "orders"))), 0)
	must(api.DeleteQueue(vhost, "orders"))
	must(api.DeletePolicy(vhost, "cap"))
	must(api.DeleteExchange(vhost, "events"))
	must(api.ClearTopicPermissionsIn(vhost, user))
	must(api.ClearPermissionsIn(vhost, user))
	same("deleted objects", list(status(api.GetQueue(vhost, "orders")), status(api.GetPolicy(vhost, "cap")), status(api.GetExchange(vhost, "events")),
		status(api.GetTopicPermissionsIn(vhost, user)), status(api.GetPermissionsIn(vhost, user))), list(404, 404, 404, 404, 404))
	must(api.DeleteUser(user))
	must(api.DeleteVhost(vhost))
	same("deleted owners", list(status(api.GetUser(user)), status(api.GetVhost(vhost))), list(404, 404))
	same("deleted limits", list(len(must(api.GetAllUserLimits())), len(must(api.GetAllVhostLimits()))), list(0, 0))
}

// Expects one client, whose consumer holds one of three messages of the queue "jobs".
func monitor() {
	// The numbers of lists may be a few seconds old.
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
		if overview := must(api.Overview()); overview.MessageStats.Publish == 3 && overview.QueueTotals.MessagesUnacknowledged == 1 {
			break
		}
	}
	overview := must(api.Overview())
	totals := overview.ObjectTotals
	same("overview", list(overview.MessageStats.Publish, totals.Connections, totals.Channels, totals.Consumers, totals.Queues), list(3, 1, 1, 1, 1))
	queue := must(api.ListQueues())[0]
	same("queues", list(queue.MessagesReady, queue.MessagesUnacknowledged, queue.MessageStats.Publish), list(2, 1, 3))
	same("vhosts", must(api.ListVhosts())[0].Messages, 3)
	nodes := must(api.ListNodes())
	same("nodes", list(len(nodes), must(api.GetNode(nodes[2].Name)).IsRunning), list(3, true))
	same("channel", must(api.GetChannel(must(api.ListChannels())[0].Name)).PrefetchCount, 1)
	same("consumers", must(api.ListConsumers())[0].Queue.Name, "jobs")
	same("connection", must(api.GetConnection(must(api.ListConnections())[0].Name)).Protocol, "AMQP 0-9-1")
	same("feature flags", must(api.ListFeatureFlags())[0].State, "enabled")
	same("alarms", must(api.HealthCheckAlarms()).Status, "ok")
	same("definitions", len(*must(api.ListDefinitions()).Queues), 1)
	same("lists", list(status(api.ListExchanges()), status(api.ListBindings()), status(api.ListUsers()), status(api.ListPermissions()),
		status(api.ListTopicPermissions()), status(api.ListPolicies()), status(api.Whoami())), list(200, 200, 200, 200, 200, 200, 200))
}

func main() {
	api = must(rh.NewClient(os.Args[2], "guest", "guest"))
	map[string]func(){"resources": resources, "monitor": monitor}[os.Args[1]]()
	if failed {
		os.Exit(1)
	}
}
