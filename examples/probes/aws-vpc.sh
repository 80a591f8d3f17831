#!/bin/sh
# Finds the result of `aws ec2 create-vpc` by its CIDR block, which must be in canonical form.
set -eu
filters=$(jq '[{Name: "cidr", Values: [.fields.CidrBlock]}]')
vpcs=$(aws ec2 describe-vpcs --filters "$filters" --query Vpcs --output json)
printf %s "$vpcs" | jq '
  if length == 0 then {found: false}
  elif length == 1 then .[0] | {found: true, response: @html "<CreateVpcResponse><vpc>
    <vpcId>\(.VpcId)</vpcId><state>\(.State)</state><cidrBlock>\(.CidrBlock)</cidrBlock>
    </vpc></CreateVpcResponse>"}
  else error("several VPCs have this block") end'
