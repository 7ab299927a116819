//go:build linux

package main

import "slices"

// cases returns all cases, in the order of the report.
func cases() []*testCase {
	var all []*testCase
	all = append(all, xaddCases()...)
	all = append(all, byteCases()...)
	all = append(all, longCases()...)
	all = append(all, tlsCases()...)
	all = append(all, partitionCases()...)
	all = append(all, stringCases()...)
	all = append(all, limitCases()...)
	all = append(all, bareRaftCases()...)
	all = append(all, scriptCases()...)
	all = append(all, collectionCases()...)
	all = append(all, groupCases()...)
	all = append(all, queueCases()...)
	all = append(all, ruleCases()...)
	all = append(all, jobCases()...)
	all = append(all, keyedCases()...)
	all = append(all, topicCases()...)
	all = append(all, topicCostCases()...)
	all = append(all, monitoringCases()...)
	all = append(all, waiterCases()...)
	all = append(all, deliveryCases()...)
	all = append(all, rangeCases()...)
	all = append(all, pendingCases()...)
	all = append(all, pubsubCases()...)
	all = append(all, besideCases()...)
	all = append(all, pauseCases(0)...)
	all = append(all, slowDiskCase(), slowTimersCase())
	all = append(all, stallCases()...)
	all = append(all, memoryCases()...)
	all = append(all, restartCases()...)
	all = append(all, diskCases()...)
	all = append(all, tieredCases()...)
	all = append(all, costCases()...)
	all = append(all, coldSpeedCases()...)
	all = append(all, backupCases()...)
	all = append(all, archiveCases()...)
	all = append(all, importCases()...)
	all = append(all, cliCases()...)
	all = append(all, jetstreamCases()...)
	all = append(all, apiCases()...)
	all = append(all, tokenCase())
	all = append(all, workerCases()...)
	all = append(all, spreadCases()...)
	all = append(all, groupCostCases()...)
	all = append(all, scaleCases()...)
	all = append(all, clientCases()...)
	all = append(all, libraryCases()...)
	all = append(all, pipelineCases()...)
	all = append(all, pauseCases(clusterNodes)...)
	// From here on, clusters keep running until the benchmark exits.
	all = append(all, clusterBytesCase(), clusterClientCase())
	all = append(all, clusterPipelineCases()...)
	all = append(all, clusterCases()...)
	all = append(all, backupCasesOfClusters()...) // they leave 500 MB in the cluster
	// These are last, because they change the cluster's settings.
	all = append(all, packingCases(3)...)
	all = append(all, diskCasesOfClusters()...)
	for _, c := range all {
		if slices.Contains(c.peers, redis) {
			c.peers = append(slices.Clip(c.peers), valkey)
		}
	}
	return all
}
